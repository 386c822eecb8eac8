# The libraries that make-wheel compiles from Debian's sources, in SOURCES/PACKAGE:
# - Lua and cjson, because scripts must behave exactly as they do on Debian;
# - libzmq and prometheus-cpp, whose conda-forge builds need a newer libstdc++ than manylinux allows.
# CMake, because libzmq has no Meson build.
cmake_minimum_required(VERSION 4.4)
project(wheel_libraries C CXX)
include(GenerateExportHeader)

set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
set(include ${CMAKE_BINARY_DIR}/include)
add_compile_options(-O2 -w -ffunction-sections -fdata-sections -fstack-protector-strong)
include_directories(${include})

foreach(option BUILD_SHARED BUILD_TESTS ENABLE_CLANG ENABLE_CPACK ENABLE_DRAFTS ENABLE_WS WITH_DOCS
        WITH_LIBBSD)
  set(${option} OFF CACHE BOOL "" FORCE)
endforeach()
foreach(option ENABLE_CURVE WITH_LIBSODIUM)
  set(${option} ON CACHE BOOL "" FORCE)
endforeach()
set(CMAKE_POLICY_VERSION_MINIMUM 3.10)  # libzmq asks for policies that CMake 4 no longer has.
add_subdirectory(${SOURCES}/zeromq3 zeromq3)
file(COPY ${SOURCES}/zeromq3/include/zmq.h DESTINATION ${include})

set(lua ${SOURCES}/lua5.1)
file(COPY ${lua}/src/lua.h ${lua}/src/luaconf.h ${lua}/src/lualib.h ${lua}/src/lauxlib.h
  ${lua}/etc/lua.hpp DESTINATION ${include})
# Debian's luaconf.h includes this for the path of modules, which scripts cannot load.
file(CONFIGURE OUTPUT ${include}/lua5.1-deb-multiarch.h CONTENT "#define DEB_HOST_MULTIARCH \"\"\n")
file(GLOB files ${lua}/src/l*.c)
list(FILTER files EXCLUDE REGEX "/luac?[.]c$")
add_library(lua STATIC ${files})
target_compile_definitions(lua PRIVATE LUA_USE_LINUX)
target_compile_options(lua PRIVATE -include${CMAKE_SOURCE_DIR}/lua_log.h)

set(cjson ${SOURCES}/lua-cjson)
add_library(cjson STATIC ${cjson}/lua_cjson.c ${cjson}/fpconv.c ${cjson}/strbuf.c)

# prometheus-cpp and its web server.
set(prometheus ${SOURCES}/prometheus-cpp)
set(civetweb ${SOURCES}/civetweb)
file(GLOB_RECURSE files ${prometheus}/core/src/*.cc ${prometheus}/pull/src/*.cc)
add_library(prometheus STATIC ${files} ${civetweb}/src/civetweb.c ${civetweb}/src/CivetServer.cpp)
foreach(part core pull)
  file(COPY ${prometheus}/${part}/include/prometheus DESTINATION ${include})
  generate_export_header(prometheus BASE_NAME prometheus_cpp_${part}
    EXPORT_FILE_NAME ${include}/prometheus/detail/${part}_export.h)
endforeach()
target_include_directories(prometheus PRIVATE ${civetweb}/include)
target_compile_definitions(prometheus PRIVATE HAVE_ZLIB NDEBUG NO_CGI NO_FILES NO_SSL USE_IPV6)
