"""What all other parts use: errors, the levels of a box, and the identity of code."""
