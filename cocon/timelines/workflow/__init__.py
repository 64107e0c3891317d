"""The jobs of recordings, and the choices for a new project of them."""
