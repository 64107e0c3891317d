"""Reading tables, comparing words, and writing messages to the terminal."""
