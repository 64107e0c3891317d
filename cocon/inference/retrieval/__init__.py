"""``cocon search``: finds videos and moments by an example or by a text."""
