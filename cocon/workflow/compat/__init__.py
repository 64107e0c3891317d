"""Support for projects that were made by the workflows of earlier releases."""
