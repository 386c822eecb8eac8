unit_analysis += files('anomalies_test.cpp', 'transaction_test.cpp')
