unit_entities += files('method_health_test.cpp', 'rollout_test.cpp')
