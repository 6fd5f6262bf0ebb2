import { Status } from "../../ui/badge.tsx"
import { Identifier, WordedValue } from "../../ui/identifiers.tsx"
import { Facts } from "../../ui/page.tsx"
import { formatTime, useNow, visible } from "../../ui/values.tsx"
import { Figure, Party, type Story } from "./story.tsx"
import { changeOf, endingOf, isInSafe, stagesOf, timeLeftOf, waitingOf } from "./waiting.ts"

/** Who can cancel a call in the queues whose messages name nobody. */
const CANCELLERS: Readonly<Record<string, string>> = {
  safe: "The Safe's owners, by running another transaction with its nonce",
  "access-manager": "Whoever scheduled it, the manager's admins, and the guardians of its role",
}

/** Shows what it takes to stop a call: who sent it, who can cancel it, and its id. */
const CallFacts = ({ story }: { readonly story: Story }) => {
  const { key, waiting } = waitingOf(story.at(-1)!)!
  // Once a Safe has scheduled its proposal, the calls have the timelock's ids.
  const operations = waiting.details["operations"] as ReadonlyArray<string> | null | undefined
  const sender = operations ? waiting.address : waiting.sender
  const cancellers = story
    .at(-1)!
    .message.fields.filter(({ name }) => name === "Canceller")
    .map((field) => <WordedValue key={field.value} {...field} />)
  const unnamed = (!operations && CANCELLERS[waiting.queue]) || "Not known"
  return (
    <Facts
      items={[
        [
          isInSafe(waiting) || waiting.queue === "governor" ? "Proposed by" : "Scheduled by",
          sender ? <Party key="sender" address={sender} story={story} /> : "Not known",
        ],
        ["Who can cancel", waiting.ended === null && (cancellers.length > 0 ? cancellers : unnamed)],
        ...(operations ?? [key]).map((id) => ["Id", <Identifier key={id} value={id} />] as const),
      ]}
    />
  )
}

/** Shows how long there is until a call can run, its stages on a time line, and what it would change. */
export const WaitingPanel = ({ story, isFollowed }: { readonly story: Story; readonly isFollowed: boolean }) => {
  const now = useNow(1000)
  const call = waitingOf(story.at(-1)!)!
  const { waiting } = call
  const verdict = story.map((match) => waitingOf(match)?.verdict).findLast(Boolean)
  const isOpen = waiting.ended === null && isFollowed
  return (
    <section className="panel padded story" aria-label="The waiting call">
      <div className="stack">
        <Figure story={story} isOver={!isOpen && waiting.ended !== "run"}>
          {waiting.ended !== null ? endingOf(call) : isOpen ? timeLeftOf(call, now) : "No longer followed"}
        </Figure>
        <ol className="story-stages" aria-label="Stages">
          {stagesOf(story, call, isOpen ? now : 0).map(({ name, isReached, time }) => (
            <li key={name} data-reached={isReached || undefined}>
              {isReached ? <strong>{name}</strong> : name}
              {!isReached && <span className="visually-hidden"> (not yet)</span>}
              {time !== undefined && <span className="muted"> {formatTime(time)}</span>}
            </li>
          ))}
        </ol>
      </div>
      <div className="stack">
        <h2>{waiting.ended === null ? "What it would change" : "What it was to change"}</h2>
        <ul className="story-list" aria-label="Changes">
          {verdict?.findings.map((finding, i) => (
            <li key={i}>
              <Status tone={finding.harmful ? "bad" : "neutral"}>
                {visible(changeOf(finding))}
                {!finding.harmful && ", which does not page"}
              </Status>
              <div>
                {finding.amount !== null && finding.kind !== "value" ? "From" : "At"}{" "}
                <Party address={finding.address} story={story} />
              </div>
              {finding.to && (
                <div>
                  To <Party address={finding.to} story={story} />
                </div>
              )}
            </li>
          ))}
          {verdict?.not_run !== null ? (
            <li>It was not simulated as a whole, so it may do more.</li>
          ) : (
            verdict.findings.length === 0 && <li>A simulation showed nothing that pages, which is no proof.</li>
          )}
        </ul>
      </div>
      <CallFacts story={story} />
    </section>
  )
}
