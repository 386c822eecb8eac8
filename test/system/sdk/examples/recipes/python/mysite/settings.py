INSTALLED_APPS = ["mysite"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres",
                         "USER": "postgres", "HOST": "127.0.0.1", "PORT": 5490,
                         "OPTIONS": {"pool": True}}}
