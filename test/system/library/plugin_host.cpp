// `plugin_host PLUGIN` executes the commands on its standard input, and echoes each when it is
// done: "load", "unload", or a function of the plugin.

#include <iostream>
#include <string>

#include <dlfcn.h>

int main(int, char** argv) {
  void* plugin = nullptr;
  for (std::string command; std::cin >> command;) {
    if (command == "load")
      plugin = dlopen(argv[1], RTLD_NOW);
    else if (command == "unload")
      dlclose(plugin);
    else
      reinterpret_cast<void (*)()>(dlsym(plugin, command.c_str()))();
    const char* error = dlerror();
    std::cout << (error != nullptr ? error : command) << std::endl;
  }
}
