import { Status } from "../../ui/badge.tsx"
import { formatTime, useNow, visible } from "../../ui/values.tsx"
import { Figure, Party, type Story } from "./story.tsx"
import { changeOf, endingOf, stagesOf, timeLeftOf, waitingOf } from "./waiting.ts"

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
    </section>
  )
}
