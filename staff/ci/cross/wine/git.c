/* git.exe for Wine, because no package has Git for Windows. It runs Linux's Git through C:\tools\git.sh.
 *
 * Wine can start a Linux program, but cannot wait for it or read its output. So the two exchange files: JOB has the
 * current folder and the arguments, and the script answers with JOB.out, JOB.err and, last, JOB.code. */
#include <fcntl.h>
#include <io.h>
#include <stdio.h>
#include <windows.h>

#define TEXT_MAX 4096

static char *(CDECL *unix_name)(const WCHAR *);

/* Copies JOB.ENDING to a stream, and removes it. */
static void forward(const char *job, const char *ending, FILE *to) {
    char name[MAX_PATH];
    snprintf(name, sizeof name, "%s.%s", job, ending);
    FILE *from = fopen(name, "rb");
    _setmode(_fileno(to), _O_BINARY);
    for (int byte; (byte = getc(from)) != EOF;) putc(byte, to);
    fclose(from);
    remove(name);
}

int wmain(int count, WCHAR **arguments) {
    char job[MAX_PATH], text[TEXT_MAX];
    WCHAR wide[TEXT_MAX];
    unix_name = (void *)GetProcAddress(GetModuleHandleA("kernel32"), "wine_get_unix_file_name");

    snprintf(job, sizeof job, "C:\\tools\\job-%lu-%lu", GetCurrentProcessId(), GetTickCount());
    FILE *file = fopen(job, "wb");
    GetCurrentDirectoryW(TEXT_MAX, wide);
    fprintf(file, "%s%c", unix_name(wide), 0);
    for (int i = 1; i < count; i++)
        fwrite(text, 1, WideCharToMultiByte(CP_UTF8, 0, arguments[i], -1, text, TEXT_MAX, 0, 0), file);
    fclose(file);

    MultiByteToWideChar(CP_UTF8, 0, job, -1, wide, TEXT_MAX);
    snprintf(text, sizeof text, "bash \"%s\" \"%s\"", unix_name(L"C:\\tools\\git.sh"), unix_name(wide));
    STARTUPINFOA start = {sizeof start};
    PROCESS_INFORMATION process;
    if (!CreateProcessA("Z:\\bin\\bash", text, 0, 0, FALSE, DETACHED_PROCESS, 0, 0, &start, &process)) return 127;

    int code = 1;
    snprintf(text, sizeof text, "%s.code", job);
    while (!(file = fopen(text, "r"))) Sleep(10);
    fscanf(file, "%d", &code);
    fclose(file);
    remove(text);
    remove(job);
    forward(job, "out", stdout);
    forward(job, "err", stderr);
    return code;
}
