using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tool.Authoring;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

/// <summary>Tests which files are packed, and which archives are unpacked.</summary>
public sealed class CodeArchiveTests : IDisposable
{
    private const string Python = """ "code": "python:meter:f" """;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("archive-");

    public void Dispose() => folder.Delete(recursive: true);

    [Theory]
    [InlineData("../x.py", "not a path inside")]
    [InlineData("a/../../x.py", "not a path inside")]
    [InlineData("/tmp/x.py", "not a path inside")]
    [InlineData("C:x.py", "not a path inside")]
    [InlineData("..\\x.py", "not a path inside")]
    [InlineData("x\n.py", "not a path inside")]
    [InlineData("../folder/", "not a path inside")]
    [InlineData("./a.py", "more than one entry")]
    [InlineData("a.py/b.py", "more than one entry")]
    [InlineData(".", "more than one entry")]
    public void An_unsafe_name_is_refused_before_any_file_is_written(string name, string reason) =>
        RequireRefusal(ZipFiles.Of(("a.py", "pass"), ("a.py-b", ""), (name, "")), reason);

    [Theory]
    [InlineData(0xA1FF)]
    [InlineData(0x11B6)]
    public void A_link_or_a_pipe_is_refused(int mode) =>
        RequireRefusal(ZipFiles.Of(entry => entry.ExternalAttributes = mode << 16, ("link", "/etc/passwd")), "is a link or a special file");

    [Fact]
    public void The_limits_apply_before_unpacking()
    {
        RequireRefusal(ZipFiles.Of([.. Enumerable.Range(0, 10_001).Select(number => ($"{number}", ""))]), "more than 10,000 files");
        RequireRefusal(WithDeclaredLength(ZipFiles.Of(("model", "0")), 201 << 20), "The largest file is \"model\", with 201 MB");
    }

    [Fact]
    public void An_entry_that_is_larger_than_it_declares_is_damaged() =>
        Should.Throw<ArchiveRefusedException>(() => Unpack(WithDeclaredLength(ZipFiles.Of(("bomb", new string('0', 1 << 20))), 10))).Message.ShouldContain("damaged");

    [Fact]
    public void Damage_is_refused_or_leaves_the_content_intact()
    {
        var text = string.Join('\n', Enumerable.Range(0, 200));
        var intact = ZipFiles.Of(("a.py", text), ("package/b.py", text));
        var random = new Random(89);
        var refused = 0;
        for (var round = 0; round < 1_000; round++)
        {
            var damaged = intact[..(round % 10 == 0 ? random.Next(1, intact.Length) : intact.Length)];
            damaged[random.Next(damaged.Length)] ^= (byte)random.Next(1, 256);
            try
            {
                Unpack(damaged);
                folder.GetFiles("*", SearchOption.AllDirectories).ShouldAllBe(file => File.ReadAllText(file.FullName) == text, $"round {round}");
            }
            catch (ArchiveRefusedException)
            {
                refused++;
            }
        }

        refused.ShouldBeGreaterThan(700);
    }

    [Fact]
    public void Hidden_files_environments_and_build_folders_are_left_out()
    {
        Write("meter.py", "data/model.bin", "bin/tool", ".env", ".git/config", "data/.secret", "__pycache__/meter.pyc", "env/pyvenv.cfg", "env/lib/x.py",
            "conda/conda-meta/history", "Peak/Peak.csproj", "Peak/bin/Peak.dll", "Peak/bin/runtimes/x.so", "Peak/obj/x.json", "Tests/Tests.csproj", "Tests/bin/x.dll");
        Directory.CreateSymbolicLink(Path.Combine(folder.FullName, "linked-env"), Path.Combine(folder.FullName, "env"));
        Select(Python + """, "batch": { "handler": "csharp:Peak/bin/Peak.dll#Peak" }""").Keys.ShouldBe(
            ["meter.py", "data/model.bin", "bin/tool", "Peak/Peak.csproj", "Peak/bin/Peak.dll", "Peak/bin/runtimes/x.so", "Tests/Tests.csproj"], ignoreOrder: true);
    }

    [Theory]
    [InlineData(""" "code": "python:absent:f" """, "absent.py was not found")]
    [InlineData(Python + """, "files": [".env"]""", ".env is not uploaded")]
    [InlineData(Python + """, "files": ["absent.bin"]""", "was not found")]
    [InlineData(""" "code": "csharp:.build/A.dll#A" """, "A.dll is not uploaded")]
    public void A_needed_file_that_cannot_be_uploaded_is_an_error(string module, string reason)
    {
        Write("meter.py", ".env", ".build/A.dll");
        Should.Throw<BadArgumentsException>(() => Select(module)).Message.ShouldContain(reason);
    }

    [Fact]
    public void A_link_in_the_folder_is_an_error()
    {
        Write("meter.py");
        File.CreateSymbolicLink(Path.Combine(folder.FullName, "link.py"), "meter.py");
        Should.Throw<BadArgumentsException>(() => Select(Python)).Message.ShouldContain("link.py, because it is a link");
    }

    [Fact]
    public void The_hash_depends_on_the_content_and_not_on_file_times()
    {
        Write("meter.py");
        var first = Hash();
        File.SetLastWriteTimeUtc(Path.Combine(folder.FullName, "meter.py"), DateTime.UtcNow.AddDays(-9));
        Hash().ShouldBe(first);
        Write("more.py");
        Hash().ShouldNotBe(first);

        string Hash()
        {
            using var archive = new MemoryStream();
            CodeArchive.Pack(Select(Python), archive);
            return CodeArchive.HashOf(archive);
        }
    }

    [Fact]
    public void The_folder_of_a_killed_process_is_removed_and_that_of_a_running_one_is_kept()
    {
        using var running = new PrivateFolder();
        var abandoned = Directory.CreateTempSubdirectory(PrivateFolder.Prefix).FullName;
        File.WriteAllText(Path.Combine(abandoned, "lock"), "1");
        using var next = new PrivateFolder();
        (running.Exists, Directory.Exists(abandoned)).ShouldBe((true, false));
    }

    [Fact]
    public void Without_file_locks_no_folder_is_removed()
    {
        using PrivateFolder running = new(FileShare.ReadWrite), next = new(FileShare.ReadWrite);
        (running.Exists, next.Exists).ShouldBe((true, true));
    }

    private static byte[] WithDeclaredLength(byte[] zip, int length)
    {
        BinaryPrimitives.WriteInt32LittleEndian(zip.AsSpan(zip.AsSpan().LastIndexOf("PK\u0001\u0002"u8) + 24), length);
        return zip;
    }

    private IReadOnlyDictionary<string, FileInfo> Select(string module) =>
        DeployedFiles.Of(PipelineFiles.Valid(SmallPipelines.OneModule(module)), new CodeOptions { Folders = [folder.FullName] });

    private void Write(params string[] names)
    {
        foreach (var path in names.Select(name => Path.Combine(folder.FullName, name)))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, "x");
        }
    }

    private void Unpack(byte[] zip)
    {
        folder.Delete(recursive: true);
        folder.Create();
        CodeArchive.Unpack(new MemoryStream(zip), folder.CreateSubdirectory("code").FullName, default);
    }

    private void RequireRefusal(byte[] zip, string reason)
    {
        Should.Throw<ArchiveRefusedException>(() => Unpack(zip)).Message.ShouldContain(reason);
        folder.GetFiles("*", SearchOption.AllDirectories).ShouldBeEmpty();
    }
}

internal static class ZipFiles
{
    public static byte[] Of(params (string Name, string Text)[] files) => Of(_ => { }, files);

    public static byte[] Of(Action<ZipArchiveEntry> change, params (string Name, string Text)[] files)
    {
        using var bytes = new MemoryStream();
        using (var zip = new ZipArchive(bytes, ZipArchiveMode.Create))
        {
            foreach (var (name, text) in files)
            {
                var entry = zip.CreateEntry(name);
                entry.LastWriteTime = DateTimeOffset.UnixEpoch.AddYears(30);
                change(entry);
                using var content = entry.Open();
                content.Write(Encoding.UTF8.GetBytes(text));
            }
        }

        return bytes.ToArray();
    }
}
