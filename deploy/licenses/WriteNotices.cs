using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;

/// <summary>
/// The MSBuild task that writes the license notices for the packages of a published program. MSBuild compiles this file for .NET Standard 2.0.
/// </summary>
public sealed class WriteNotices : Microsoft.Build.Utilities.Task
{
    private const string Introduction = @"Third-party notices of Analytics.Actors

This program contains the packages below. Each entry names the files of a package, its copyright holders, and the numbers of the license texts
and notices that apply. The numbered texts follow the last entry. The license of Analytics.Actors itself is in LICENSE.txt.

The native launcher is the application host of .NET, Copyright (c) .NET Foundation and Contributors, under the MIT license.
";

    private static readonly Regex LicenseName = new Regex("^(licen[sc]e|copying|notice|third-?party-?notices)", RegexOptions.IgnoreCase);

    // Many packages have the same text, so each text is written once.
    private readonly List<string> texts = new List<string>();

    /// <summary>All files of the program. A file from a package has the metadata NuGetPackageId.</summary>
    [Required]
    public ITaskItem[] Files { get; set; }

    /// <summary>The packages that contain no license, with their SPDX expression in the metadata Expression.</summary>
    [Required]
    public ITaskItem[] LinkedLicenses { get; set; }

    /// <summary>The folder with standard/SPDX-ID.txt, and with additional texts in packages/PACKAGE-ID.</summary>
    [Required]
    public string Texts { get; set; }

    [Required]
    public string Destination { get; set; }

    public override bool Execute()
    {
        var notices = new StringBuilder(Introduction);
        // The assemblies of referenced projects also have a package id.
        var packages = Files.GroupBy(file => file.GetMetadata("NuGetPackageId"), StringComparer.OrdinalIgnoreCase)
            .Where(package => package.Key.Length > 0 && !Regex.IsMatch(package.Key, @"^(analytics$|Analytics\.Actors\.)"));
        foreach (var package in packages.OrderBy(package => package.Key, StringComparer.OrdinalIgnoreCase))
            notices.Append('\n').Append(string.Join("\n", Describe(package.Key, package.ToList()))).Append('\n');
        for (var index = 0; index < texts.Count; index++) notices.Append($"\n{new string('=', 30)} Text {index + 1} {new string('=', 30)}\n\n{texts[index]}\n");
        File.WriteAllText(Destination, notices.ToString());
        return !Log.HasLoggedErrors;
    }

    private static string FindManifest(string id, string file)
    {
        for (var folder = Path.GetDirectoryName(file); folder != null; folder = Path.GetDirectoryName(folder))
        {
            var manifest = Path.Combine(folder, $"{id.ToLowerInvariant()}.nuspec");
            if (File.Exists(manifest)) return manifest;
        }

        throw new FileNotFoundException($"Cannot find the manifest of the package {id} above {file}. Restore the package from a NuGet source.");
    }

    private static IEnumerable<string> FilesIn(string folder) =>
        (Directory.Exists(folder) ? Directory.GetFiles(folder) : new string[0]).OrderBy(file => file, StringComparer.Ordinal);

    private IEnumerable<string> Describe(string id, List<ITaskItem> files)
    {
        var manifest = FindManifest(id, files[0].GetMetadata("FullPath"));
        var metadata = XDocument.Load(manifest).Root.Elements().First(element => element.Name.LocalName == "metadata");
        XElement Field(string name) => metadata.Element(metadata.Name.Namespace + name);

        var folder = Path.GetDirectoryName(manifest);
        var license = Field("license");
        var isFile = (string)license?.Attribute("type") == "file";
        var expression = isFile ? null : license?.Value ?? LinkedLicenses.FirstOrDefault(linked => linked.ItemSpec == id)?.GetMetadata("Expression");
        var own = FilesIn(folder).Where(file => LicenseName.IsMatch(Path.GetFileName(file))).ToList();
        if (isFile) own.Add(Path.Combine(folder, license.Value));
        if (expression == null && own.Count == 0)
            Log.LogError($"The package {id} contains no license. Read {Field("licenseUrl")?.Value}, and add a LinkedLicense to {Texts}Notices.targets.");

        yield return $"Package: {id} {Field("version").Value}";
        yield return $"  Authors: {Field("authors").Value}";
        if (Field("copyright") is XElement copyright) yield return $"  Copyright: {copyright.Value.Trim()}";
        if (Field("projectUrl") is XElement project) yield return $"  Project: {project.Value}";
        if (expression != null) yield return $"  License: {expression}";
        foreach (var file in StandardTexts(id, expression).Concat(own).Concat(FilesIn(Path.Combine(Texts, "packages", id))).Distinct())
            yield return $"  Text {NumberOf(file)}: {Path.GetFileName(file)}";
        foreach (var name in files.Select(file => file.GetMetadata("RelativePath").Replace('\\', '/')).Distinct().OrderBy(name => name, StringComparer.Ordinal))
            yield return $"  File: {name}";
    }

    // If a package offers a choice of licenses, the first one with a text applies.
    private IEnumerable<string> StandardTexts(string id, string expression)
    {
        if (expression == null) yield break;
        var choices = Regex.Split(expression, " OR ").Select(choice => Path.Combine(Texts, "standard", $"{choice}.txt")).ToList();
        var text = choices.Find(File.Exists);
        if (text == null) Log.LogError($"The package {id} has the license {expression}. Check that it allows redistribution, and save its text as {choices[0]}.");
        else yield return text;
    }

    private int NumberOf(string file)
    {
        var text = File.ReadAllText(file).Replace("\r\n", "\n").Trim('\n');
        if (!texts.Contains(text)) texts.Add(text);
        return texts.IndexOf(text) + 1;
    }
}
