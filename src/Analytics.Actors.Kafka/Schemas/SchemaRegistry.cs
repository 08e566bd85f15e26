using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Avro;
using Confluent.SchemaRegistry;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RegisteredText = Confluent.SchemaRegistry.Schema;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>A schema that the registry knows.</summary>
/// <param name="Avro">The parsed schema if the type is Avro.</param>
/// <param name="Protobuf">The message types if the type is Protobuf, unless the registry provides only the text of the schema.</param>
internal sealed record KnownSchema(SchemaType Type, Avro.Schema? Avro, ProtobufSchema? Protobuf = null);

/// <summary>A schema cannot be fetched or parsed. The partition waits, and the request is repeated.</summary>
internal sealed class SchemaUnavailableException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>Fetches schemas with Confluent's client, and distinguishes an unknown schema from an unreachable registry.</summary>
internal sealed class SchemaRegistry : IDisposable
{
    private const string Prefix = "schema.registry.", AuthorityOption = Prefix + "ssl.ca.location";
    private const int SubjectNotFound = 40401, SchemaNotFound = 40403, ReferenceDepthMax = 64;

    private readonly Dictionary<string, string> options;

    // The client caches schemas by id alone, but an id is unique only within a context, which the subject selects.
    private readonly ConcurrentDictionary<string, Lazy<CachedSchemaRegistryClient>> clients = new(StringComparer.Ordinal);

    /// <param name="options">The options of Confluent's client, with or without the prefix <c>schema.registry.</c>.</param>
    public SchemaRegistry(IReadOnlyDictionary<string, string> options, Action<string>? warn = null)
    {
        this.options = options.ToDictionary(option => NameOf(option.Key), option => option.Value);
        // With this option the client accepts a certificate for any host name. Without it, the system's authorities apply and the name is checked.
        if (this.options.TryGetValue(AuthorityOption, out var file) && !(HoldsSystemAuthorities(file) && this.options.Remove(AuthorityOption)))
            warn?.Invoke("With kafka.schemaRegistry.ssl.ca.location, the client does not verify the registry's host name. Use this option only for a "
                + "private CA, or add the CA to the system's trust store and remove the option.");
        // Invalid options must stop the start, not the first lookup.
        ClientOf("");
    }

    /// <summary>The option's name with the client's prefix.</summary>
    public static string NameOf(string option) => option.StartsWith(Prefix, StringComparison.Ordinal) ? option : Prefix + option;

    /// <summary>Returns the schema, or null if the registry itself says that it has none with this id.</summary>
    /// <exception cref="SchemaUnavailableException">The registry does not answer, or the schema cannot be parsed.</exception>
    public async Task<KnownSchema?> FindAsync(string subject, SchemaId id)
    {
        try
        {
            // Other subject name strategies register the schema under another subject.
            var found = await FetchAsync(subject, id).ConfigureAwait(false);
            if (found is null && id.Guid is null) found = await FetchAsync(subject = "", id).ConfigureAwait(false);
            if (found is null) return null;
            if (found.SchemaType == SchemaType.Protobuf)
                return new KnownSchema(found.SchemaType, null, await ReadProtobufAsync(subject, id).ConfigureAwait(false));
            var avro = found.SchemaType == SchemaType.Avro ? (await ParseAsync(found, [], 0).ConfigureAwait(false)).Schema : null;
            return new KnownSchema(found.SchemaType, avro);
        }
        catch (Exception failure)
        {
            throw new SchemaUnavailableException(failure switch
            {
                SchemaRegistryException refused => $"Cannot fetch schema {id} from the schema registry (HTTP {(int)refused.Status}): {refused.Message}",
                AvroException or System.Text.Json.JsonException or Newtonsoft.Json.JsonException => $"Cannot parse Avro schema {id}: {failure.Message}",
                _ => $"Cannot fetch schema {id} from the schema registry: {failure.Message}",
            }, failure);
        }
    }

    public void Dispose()
    {
        foreach (var client in clients.Values.Where(client => client.IsValueCreated)) client.Value.Dispose();
    }

    /// <summary>The system trusts every certificate of the file, as it does for its own bundle.</summary>
    internal static bool HoldsSystemAuthorities(string file)
    {
        try
        {
            var listed = new X509Certificate2Collection();
            listed.ImportFromPemFile(file);
            using var system = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
            var trusted = system.Certificates.Select(certificate => certificate.Thumbprint).ToHashSet(StringComparer.Ordinal);
            return listed.Count > 0 && listed.All(certificate => trusted.Contains(certificate.Thumbprint));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return false;
        }
    }

    private CachedSchemaRegistryClient ClientOf(string subject) =>
        clients.GetOrAdd(subject, _ => new Lazy<CachedSchemaRegistryClient>(() => new CachedSchemaRegistryClient(options))).Value;

    private async Task<RegisteredText?> FetchAsync(string subject, SchemaId id, string? format = null)
    {
        var client = ClientOf(subject);
        try
        {
            return await (id.Guid is { } guid ? client.GetSchemaByGuidAsync(guid.ToString(), format)
                : subject.Length > 0 ? client.GetSchemaBySubjectAndIdAsync(subject, id.Number, format)
                : client.GetSchemaAsync(id.Number, format)).ConfigureAwait(false);
        }
        catch (SchemaRegistryException refused) when (refused.ErrorCode is SchemaNotFound or SubjectNotFound or (>= 42200 and < 42300))
        {
            // A proxy or a wrong path also answers 404, but without these codes.
            return null;
        }
        catch (SchemaRegistryException refused)
            when (refused.Status == HttpStatusCode.Forbidden || (id.Guid is not null && refused.Status == HttpStatusCode.NotFound))
        {
            // Redpanda with ACLs answers 403 for an unknown id, and older registries have no route for GUIDs. This request fails if the
            // credentials or the URL are wrong.
            await client.GetAllSubjectsAsync().ConfigureAwait(false);
            return null;
        }
    }

    // Returns null if the registry ignores the request for a serialized descriptor.
    private async Task<ProtobufSchema?> ReadProtobufAsync(string subject, SchemaId id)
    {
        List<FileDescriptorProto> files = [];
        HashSet<(string, int)> seen = [];
        Queue<(string Subject, SchemaId Id)> pending = new([(subject, id)]);
        while (pending.TryDequeue(out var next))
        {
            var schema = await FetchAsync(next.Subject, next.Id, "serialized").ConfigureAwait(false);
            if (schema is null || !Base64.IsValid(schema.SchemaString)) return null;
            files.Add(FileDescriptorProto.Parser.ParseFrom(ByteString.FromBase64(schema.SchemaString)));
            foreach (var reference in (schema.References ?? []).Where(reference => seen.Add((reference.Subject, reference.Version))))
            {
                var registered = await ClientOf("").GetRegisteredSchemaAsync(reference.Subject, reference.Version, ignoreDeletedSchemas: false)
                    .ConfigureAwait(false);
                pending.Enqueue((reference.Subject, new SchemaId(registered.Id, null)));
            }
        }

        return new ProtobufSchema(files[0], files.Skip(1));
    }

    // Each reference is parsed once and with its own names, because the library refuses to parse a name twice.
    private async Task<(Avro.Schema Schema, SchemaNames Names)> ParseAsync(RegisteredText schema, Dictionary<(string, int), SchemaNames> parsed, int depth)
    {
        if (depth > ReferenceDepthMax) throw new AvroException($"the schema references are nested more than {ReferenceDepthMax} levels deep");
        var names = new SchemaNames();
        foreach (var reference in schema.References ?? [])
        {
            if (!parsed.TryGetValue((reference.Subject, reference.Version), out var referenced))
            {
                var text = await ClientOf("").GetRegisteredSchemaAsync(reference.Subject, reference.Version, ignoreDeletedSchemas: false).ConfigureAwait(false);
                parsed[(reference.Subject, reference.Version)] = referenced = (await ParseAsync(text, parsed, depth + 1).ConfigureAwait(false)).Names;
            }

            foreach (var (name, type) in referenced.Names) names.Add(name, type);
        }

        return (AvroSchemas.Parse(schema.SchemaString, names), names);
    }
}
