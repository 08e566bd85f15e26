using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.Patches;

/// <summary>
/// Decides whether a window is stored whole or as a patch. A record changes a small part of a large window, so the window's row stays as the base, and a
/// second row holds the difference from it. The second row has the same key, and its kind is the window's kind plus <see cref="KindOffset"/>.
/// </summary>
/// <remarks>Invariant: a window has at most one patch. Writing or deleting the window's own row deletes that patch.</remarks>
internal static class PatchRows
{
    /// <summary>This number is persisted and must not change.</summary>
    public const int KindOffset = 16;

    // Reading the base of a smaller row would cost more than the patch saves.
    private const int StateBytesMin = 768;

    // About what a patch grows by between two compactions. A station gets one record in that time, but a global window gets those of the whole fleet.
    private const int StationChangeBytes = 64, GlobalChangeBytes = 512;

    public static bool MayHavePatch(EntityKind kind) => kind is EntityKind.Window or EntityKind.Global;

    public static bool IsPatch(EntityKind kind) => (int)kind > KindOffset;

    public static EntityKind PatchKindOf(EntityKind kind) => kind + KindOffset;

    public static bool IsCandidate(EntityState entity) => MayHavePatch(entity.Kind) && entity.State?.Length >= StateBytesMin;

    /// <summary>Returns the row to write for a candidate: its patch, or the entity itself as the new base.</summary>
    /// <param name="stored">The present base, or null if there is none.</param>
    public static EntityState Choose(EntityState entity, byte[]? stored)
    {
        // A patch is rewritten with every change, and grows each time. This limit minimizes the average size of a write.
        var changeBytes = entity.Kind == EntityKind.Global ? GlobalChangeBytes : StationChangeBytes;
        var lengthMax = (int)Math.Sqrt(2.0 * changeBytes * entity.State!.Length);
        // A window that has shrunk gets a new base, so that the dropped entries leave the database.
        return stored is not null && stored.Length - entity.State.Length <= lengthMax && PatchFormat.Create(stored, entity.State, lengthMax) is { } patch
            ? new EntityState(PatchKindOf(entity.Kind), entity.Key, patch) : entity;
    }
}
