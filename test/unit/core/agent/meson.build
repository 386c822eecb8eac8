unit_core += files('invariants_test.cpp')
