using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>Finds the types and members that a module's code would miss when it runs, without running it.</summary>
internal static class BrokenReferences
{
    /// <summary>Returns the runtime's message for each reference that it cannot resolve.</summary>
    /// <param name="shared">The assemblies that would come from the node.</param>
    /// <param name="libraries">Only the assemblies that use one of these libraries are examined.</param>
    public static Dictionary<(string Assembly, int Token), string> Find(AssemblyFiles files, IReadOnlySet<string> shared, IReadOnlySet<string> libraries)
    {
        Dictionary<(string, int), string> broken = [];
        var context = new ModuleLoadContext(files, shared);
        try
        {
            HashSet<string> seen = [.. shared];
            var pending = new Stack<(Assembly, string)>([(context.LoadMain(), files.Main)]);
            while (pending.TryPop(out var next))
            {
                var (assembly, file) = next;
                var references = assembly.GetReferencedAssemblies();
                foreach (var reference in references)
                    if (seen.Add(reference.Name!) && files.FindAssembly(reference) is { } found) pending.Push((context.LoadFromAssemblyName(reference), found));
                if (!libraries.Overlaps(references.Select(reference => reference.Name!))) continue;
                foreach (var token in TokensIn(file))
                    if (ProblemOf(assembly.ManifestModule, token) is { } problem) broken[(Path.GetFileName(file), token)] = problem;
            }

            return broken;
        }
        finally
        {
            context.Unload();
        }
    }

    private static List<int> TokensIn(string file)
    {
        using var image = new PEReader(File.OpenRead(file));
        var metadata = image.GetMetadataReader();
        var types = metadata.TypeReferences.Select(type => MetadataTokens.GetToken(type));
        return [.. types, .. metadata.MemberReferences.Select(member => MetadataTokens.GetToken(member))];
    }

    private static string? ProblemOf(Module module, int token)
    {
        try
        {
            module.ResolveMember(token);
            return null;
        }
        catch (Exception missing) when (missing is MissingMemberException or TypeLoadException)
        {
            return missing.Message.TrimEnd('.');
        }
        catch (Exception unknown) when (unknown is ArgumentException or BadImageFormatException or IOException)
        {
            // The reference needs the type arguments of its caller, or belongs to an optional library.
            return null;
        }
    }
}
