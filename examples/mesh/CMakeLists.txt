cmake_minimum_required(VERSION 3.16)
project(mesh-examples CXX)
find_package(ovid-mesh 0.9 REQUIRED)
set(CMAKE_CXX_STANDARD 20)  # The examples need it, but the library needs only C++17.
foreach(name chat ventilator)
  add_executable(mesh-${name} ${name}.cpp)
  target_link_libraries(mesh-${name} PRIVATE ovid::mesh)
endforeach()
