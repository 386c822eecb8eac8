cmake_minimum_required(VERSION 4.4)
project(mesh-examples CXX)
find_package(ovid-mesh 0.9 REQUIRED)
set(CMAKE_CXX_STANDARD 23)  # The library itself needs only C++17.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # The examples use none.
foreach(name chat ventilator)
  add_executable(mesh-${name} ${name}.cpp)
  target_link_libraries(mesh-${name} PRIVATE ovid::mesh)
endforeach()
