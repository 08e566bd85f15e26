using Akka.Actor;

namespace Analytics.Actors.Node.Membership.Questions;

/// <summary>Receives a question to a station of a local shard. It must not block. It may drop the question, because the asker repeats it.</summary>
/// <param name="asker">The recipient of the <see cref="Answer"/>.</param>
internal delegate void QuestionHandler(Question question, IActorRef asker);
