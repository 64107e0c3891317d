"""One table as papers print it, from one or several ablations: its rows are methods.

``figures`` finds the method and the column of each figure, ``choice`` applies the user's words to them,
``caption`` says what they are, and ``layout`` makes the table.
"""
