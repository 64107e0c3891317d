"""Results that belong to somebody else can be read, though nothing can be noted about them."""
