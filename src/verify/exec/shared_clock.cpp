#include "verify/exec/shared_clock.hpp"

#include <cerrno>
#include <cstring>
#include <new>

#include <elf.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "verify/exec/child.hpp"

namespace ovid::exec {
namespace {

/// The smallest ELF shared object in which glibc, musl and Go find __vdso_clock_gettime.
struct Vdso {
  static constexpr Elf64_Word kFunctionName = 1, kVersionName = 22, kVersionHash = 0x3ae75f6;

  Elf64_Ehdr header{{0x7f, 'E', 'L', 'F', ELFCLASS64, ELFDATA2LSB, EV_CURRENT},
                    ET_DYN,
                    EM_X86_64,
                    EV_CURRENT,
                    0,
                    offsetof(Vdso, segments),
                    0,
                    0,
                    sizeof(Elf64_Ehdr),
                    sizeof(Elf64_Phdr),
                    2,
                    sizeof(Elf64_Shdr),
                    0,
                    0};
  Elf64_Phdr segments[2]{{PT_LOAD, PF_R | PF_X, 0, 0, 0, sizeof(Vdso), sizeof(Vdso), 4096},
                         {PT_DYNAMIC, PF_R, offsetof(Vdso, dynamic), offsetof(Vdso, dynamic), 0,
                          sizeof dynamic, sizeof dynamic, 8}};
  Elf64_Dyn dynamic[9]{{DT_HASH, {offsetof(Vdso, hash_table)}},
                       {DT_STRTAB, {offsetof(Vdso, names)}},
                       {DT_STRSZ, {sizeof names}},
                       {DT_SYMTAB, {offsetof(Vdso, symbols)}},
                       {DT_SYMENT, {sizeof(Elf64_Sym)}},
                       {DT_VERSYM, {offsetof(Vdso, symbol_versions)}},
                       {DT_VERDEF, {offsetof(Vdso, version)}},
                       {DT_VERDEFNUM, {1}},
                       {DT_NULL, {0}}};
  Elf64_Sym symbols[2]{{},
                       {kFunctionName, ELF64_ST_INFO(STB_GLOBAL, STT_FUNC), 0, 1,
                        offsetof(Vdso, code), sizeof code}};
  Elf64_Word hash_table[5]{1, 2, 1, 0, 0};  // one bucket
  Elf64_Half symbol_versions[2]{0, 2};
  Elf64_Verdef version{VER_DEF_CURRENT, 0, 2, 1, kVersionHash, sizeof(Elf64_Verdef), 0};
  Elf64_Verdaux version_name{kVersionName, 0};
  char names[32] = "\0__vdso_clock_gettime\0LINUX_2.6";
  char code[52] =
      "\x4c\x8d\x05...."              // lea r8, [state]
      "\x49\xff\x48\x08"              // dec qword [r8 + 8]
      "\x78\x1e"                      // js slow
      "\x49\x81\x00\x14\x05\x00\x00"  // add qword [r8], kTick
      "\x49\x8b\x00"                  // mov rax, [r8]
      "\x31\xd2"                      // xor edx, edx
      "\xb9\x00\xca\x9a\x3b"          // mov ecx, 1000000000
      "\x48\xf7\xf1"                  // div rcx
      "\x48\x89\x06"                  // mov [rsi], rax
      "\x48\x89\x56\x08"              // mov [rsi + 8], rdx
      "\x31\xc0\xc3"                  // xor eax, eax; ret
      "\xb8\xe4\x00\x00\x00"          // slow: mov eax, SYS_clock_gettime
      "\x0f\x05\xc3";                 // syscall; ret
};
static_assert(SharedClock::kTick == 0x514);

}  // namespace

SharedClock::SharedClock()
    : file_(memfd_create("ovid-clock", MFD_CLOEXEC)),
      memory_(mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_, 0)) {
  if (file_ < 0 || memory_ == MAP_FAILED || ftruncate(file_, kBytes) != 0)
    throw ProgramError(fmt::format("cannot start: {}", std::strerror(errno)));
  constexpr std::int32_t kDistanceToState = kBytes / 2 - offsetof(Vdso, code) - 7;
  std::memcpy((new (memory_) Vdso)->code + 3, &kDistanceToState, sizeof kDistanceToState);
}

SharedClock::~SharedClock() {
  munmap(memory_, kBytes);
  close(file_);
}

}  // namespace ovid::exec
