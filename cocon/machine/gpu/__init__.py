"""Answers "which device, and is it sound?" for the workflow, the extractors, the trainers and predictions."""
