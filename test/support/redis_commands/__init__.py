"""Random Redis commands, and how to compare the replies of two servers to them."""
