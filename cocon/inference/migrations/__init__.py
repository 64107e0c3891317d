"""Opens the pickles and the kept results that earlier releases have stored."""
