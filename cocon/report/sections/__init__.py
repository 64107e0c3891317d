"""The sections of the page: a module each, and a template of the same name in ``assets``.

``section(inputs, missing)`` returns the values of its template, or none if there is nothing to show. For all
that it must leave out, it adds a sentence to ``missing``.
:mod:`cocon.registry.report_sections` has their titles and their order.
"""
