"""Which videos to label next, and the page on which they are labelled."""
