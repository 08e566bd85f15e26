namespace Analytics.Actors.Tests;

/// <summary>
/// An expected result, record or state did not appear in time. test.sh repeats a test that fails with a <see cref="TimeoutException"/>.
/// It never repeats a test that fails with this exception, because a lost result looks like a slow one.
/// </summary>
internal sealed class ConditionNotMetException(string message, Exception? cause = null) : Exception(message, cause);
