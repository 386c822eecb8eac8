#include "bench/sqlite_keeper.hpp"

#include "bench/child.hpp"

#ifdef OVID_HAS_SQLITE
#include <sqlite3.h>

namespace ovid::bench {
namespace {

class Sqlite final : public Keeper {
 public:
  explicit Sqlite(const std::string& folder) {
    must(sqlite3_open((folder + "/values.db").c_str(), &database_));
    run("PRAGMA journal_mode=WAL");
    run("PRAGMA synchronous=FULL");
    run("CREATE TABLE kept (number INTEGER PRIMARY KEY, value BLOB)");
    must(sqlite3_prepare_v2(database_, "INSERT INTO kept (value) VALUES (?)", -1, &insert_,
                            nullptr));
  }
  ~Sqlite() override {
    sqlite3_finalize(insert_);
    sqlite3_close(database_);
  }
  Sqlite(const Sqlite&) = delete;
  Sqlite& operator=(const Sqlite&) = delete;

  void keep(std::string_view value, int copies) override {
    run("BEGIN");
    for (int i = 0; i < copies; ++i) {
      must(sqlite3_bind_blob(insert_, 1, value.data(), static_cast<int>(value.size()), nullptr));
      must(sqlite3_step(insert_) == SQLITE_DONE ? SQLITE_OK : SQLITE_ERROR);
      must(sqlite3_reset(insert_));
    }
    run("COMMIT");
  }

 private:
  void run(const char* statement) {
    must(sqlite3_exec(database_, statement, nullptr, nullptr, nullptr));
  }
  void must(int result) {
    if (result != SQLITE_OK) throw BenchError(std::string("SQLite: ") + sqlite3_errmsg(database_));
  }

  sqlite3* database_ = nullptr;
  sqlite3_stmt* insert_ = nullptr;
};

}  // namespace

bool has_sqlite() {
  return true;
}

std::unique_ptr<Keeper> sqlite_keeper(const std::string& folder) {
  return std::make_unique<Sqlite>(folder);
}

}  // namespace ovid::bench

#else

namespace ovid::bench {

bool has_sqlite() {
  return false;
}

std::unique_ptr<Keeper> sqlite_keeper(const std::string&) {
  throw BenchError("built without SQLite");
}

}  // namespace ovid::bench

#endif
