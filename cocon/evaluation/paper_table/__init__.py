"""One table as papers print it, from the results of one or several targets: its rows are methods.

``inputs`` reads them, ``figures`` finds the method and the column of each figure, ``choice`` applies the
user's words to them, ``caption`` says what they are, and ``layout`` makes the table.
"""
