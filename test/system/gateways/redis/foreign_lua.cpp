// LD_PRELOAD: makes the shared Lua library differ as $FOREIGN_LUA says: in its `layout`, in a
// `library`, in the `work` that it reports, or by a `crash` when it orders the string "fatal".

#include <cstdlib>
#include <string_view>

#include <dlfcn.h>

namespace {

bool differs_in(std::string_view aspect) {
  const char* const wanted = std::getenv("FOREIGN_LUA");
  return wanted != nullptr && wanted == aspect;
}

template <typename Function>
Function* original(Function* /*replacement*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

extern "C" const char* lua_topointer(void* state, int index) {
  const char* const object = original(lua_topointer, "lua_topointer")(state, index);
  return object != nullptr && differs_in("layout") ? object + 8 : object;
}

extern "C" int luaopen_math(void* state) {
  if (differs_in("library")) original(luaopen_math, "luaopen_os")(state);
  return original(luaopen_math, "luaopen_math")(state);
}

extern "C" int lua_sethook(void* state, void* hook, int mask, int count) {
  return original(lua_sethook, "lua_sethook")(state, hook, mask,
                                              differs_in("work") ? 2 * count : count);
}

extern "C" int strcoll(const char* left, const char* right) noexcept {
  if (std::string_view(left) == "fatal" && differs_in("crash")) std::abort();
  return original(strcoll, "strcoll")(left, right);
}
