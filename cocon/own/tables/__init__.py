"""Reads the tables of users: their columns, times and regions."""
