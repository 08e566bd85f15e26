namespace Analytics.Actors.Core;

/// <summary>
/// The result of a method that handles every case of a closed hierarchy. The compiler checks a switch statement for completeness only if the method
/// must return a value. After you add a case to the hierarchy, such a method fails with "not all code paths return a value".
/// </summary>
internal enum Handled { Yes }
