using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// Simulates the packages of the next version of .NET, which do not exist yet. These copies of System.Text.Json and Microsoft.Extensions.Http
/// have the next major version, and the first has a member that the node's version lacks: <c>JsonNamingPolicy.TrainCaseUpper</c>.
/// </summary>
internal static class NewerLibraries
{
    public const string Json = "System.Text.Json", Http = "Microsoft.Extensions.Http";

    // ECMA-335, II.22.2: a row of the Assembly table starts with the hash algorithm. A row of AssemblyRef starts with the version.
    private const int HashAlgorithmBytes = 4;

    public static int Major { get; } = Environment.Version.Major + 1;

    /// <summary>Writes the libraries and their dependencies from Microsoft.Extensions, and returns the project items that reference them.</summary>
    public static string Write(string folder, params string[] libraries)
    {
        Directory.CreateDirectory(folder);
        var names = libraries.SelectMany(WithExtensions).ToHashSet();
        foreach (var name in names)
        {
            var image = File.ReadAllBytes(Assembly.Load(name).Location);
            RaiseVersions(image, names);
            Rename(image, "KebabCaseUpper"u8, "TrainCaseUpper"u8);
            File.WriteAllBytes(Path.Combine(folder, $"{name}.dll"), image);
        }

        return $"""<Reference Include="{folder}/*.dll" />""";
    }

    private static IEnumerable<string> WithExtensions(string library) => Assembly.Load(library).GetReferencedAssemblies()
        .Select(reference => reference.Name!)
        .Where(name => name.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal))
        .SelectMany(WithExtensions)
        .Append(library);

    private static void RaiseVersions(byte[] image, HashSet<string> libraries)
    {
        using var file = new PEReader(new MemoryStream(image));
        var metadata = file.GetMetadataReader();
        Raise(TableIndex.Assembly, row: 1, HashAlgorithmBytes);
        foreach (var reference in metadata.AssemblyReferences)
        {
            var name = metadata.GetString(metadata.GetAssemblyReference(reference).Name);
            if (libraries.Contains(name)) Raise(TableIndex.AssemblyRef, MetadataTokens.GetRowNumber(reference), column: 0);
        }

        void Raise(TableIndex table, int row, int column)
        {
            var start = file.PEHeaders.MetadataStartOffset + metadata.GetTableMetadataOffset(table) + (row - 1) * metadata.GetTableRowSize(table);
            BinaryPrimitives.WriteUInt16LittleEndian(image.AsSpan(start + column), (ushort)Major);
        }
    }

    private static void Rename(Span<byte> image, ReadOnlySpan<byte> name, ReadOnlySpan<byte> newName)
    {
        for (var at = image.IndexOf(name); at >= 0; at = image.IndexOf(name)) newName.CopyTo(image[at..]);
    }
}
