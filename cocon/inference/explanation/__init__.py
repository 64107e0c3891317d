"""Why a clip got its label: the shares of the views, the moments that count, and a heat map."""
