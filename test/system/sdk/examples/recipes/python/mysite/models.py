from django.db import models


class Row(models.Model):
    id = models.TextField(primary_key=True)

    class Meta:
        db_table = "sales"
