unit_maelstrom += files('checkers_test.cpp')
