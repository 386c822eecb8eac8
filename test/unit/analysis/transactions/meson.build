unit_analysis += files('anomalies_test.cpp')
