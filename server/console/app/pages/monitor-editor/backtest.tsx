import { Notice } from "../../ui/notice.tsx"
import { Section } from "../../ui/page.tsx"
import { CountPlot } from "../../ui/plots.tsx"
import { ValuePlots } from "../../ui/value-plots/plots.tsx"
import { counted, formatInteger, sentence } from "../../ui/values.tsx"
import { BacktestRange } from "./backtest-range.tsx"
import type { Backtest, Range } from "./run-backtest.ts"

const range = (from: string, to: string): string =>
  from === to ? `block ${formatInteger(from)}` : `blocks ${formatInteger(from)} to ${formatInteger(to)}`

const summaryOf = ({ state, progress }: Backtest): string => {
  if (progress === undefined) return { running: "Starting…", cancelled: "Cancelled.", done: "", failed: "" }[state]
  if (state === "done")
    return `${counted(progress.matches, "match", "matches")} in ${range(progress.from, progress.to)}.`
  const read = `${formatInteger(progress.scanned)} of ${formatInteger(progress.total)} blocks`
  return state === "running" ? `Read ${read}…` : `Stopped after ${read}, so this is incomplete.`
}

const Totals = ({ events, hits, matches }: NonNullable<Backtest["progress"]>) => (
  <dl className="editor-totals">
    {Object.entries({ Events: events, Hits: hits, Matches: matches }).map(([name, count]) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>{formatInteger(count)}</dd>
      </div>
    ))}
  </dl>
)

const Result = ({ backtest }: { readonly backtest: Backtest }) => {
  const { state, error, progress, counts, skipped, unread, marked } = backtest
  const { failures = 0, problems = [], waitingFor = null, values = [], matches = 0 } = progress ?? {}
  return (
    <>
      {error && (
        <Notice tone="bad" title="The backtest failed">
          {error.message}
        </Notice>
      )}
      {state === "running" && (
        <progress
          className="editor-progress"
          aria-label="Blocks read"
          value={progress && Number(progress.scanned) / Math.max(1, Number(progress.total))}
        />
      )}
      {state === "running" && waitingFor !== null && (
        <Notice tone="warning" title="Waiting for the node">
          {waitingFor}
        </Notice>
      )}
      {progress && <Totals {...progress} />}
      {counts.length > 1 &&
        (values.length !== 1 || matches > marked.length) &&
        counts.some(({ count }) => count > 0) && <CountPlot label="Matches of the backtest" counts={counts} />}
      {state === "done" && progress?.matches === 0 && (
        <p className="muted">
          {progress.events === 0 && "The selector found nothing. Check it, or try a longer period."}
          {progress.events > 0 && (progress.hits === 0 ? "No event passed the predicate." : "The gate held every hit.")}
        </p>
      )}
      {unread > 0 && (
        <Notice tone="warning" title={`${counted(unread, "block")} could not be read, so matches may be missing`}>
          {skipped.map(({ from, to, reason }, i) => (
            <div key={i}>
              In {range(from, to)}: {reason}
            </div>
          ))}
        </Notice>
      )}
      {(failures > 0 || problems.length > 0) && (
        <Notice
          tone={failures > 0 ? "bad" : "neutral"}
          title={failures > 0 && `It failed on ${counted(failures, "event")}`}
        >
          {problems.map((problem) => (
            <div key={problem}>{sentence(problem)}</div>
          ))}
        </Notice>
      )}
      {values.length > 0 && <ValuePlots members={values} matches={marked} hasMore={matches > marked.length} />}
    </>
  )
}

interface Props {
  readonly backtest: Backtest | undefined
  /** Whether the draft now matches something else than what was tested. */
  readonly isOutdated: boolean
  readonly onStart: (range: Range) => void
  readonly onCancel: () => void
}

export const BacktestSection = ({ backtest, isOutdated, onStart, onCancel }: Props) => {
  const isRunning = backtest?.state === "running"
  return (
    <Section title="Backtest">
      <div className="panel padded stack">
        <BacktestRange isRunning={isRunning} onStart={onStart} onCancel={onCancel} />
        <p className="muted" role="status" aria-busy={isRunning}>
          {backtest === undefined
            ? "Shows what would have matched. It uses the node's requests, and stores and sends nothing."
            : summaryOf(backtest)}
        </p>
        {isOutdated && <Notice tone="warning">This result is of an earlier draft. Run the backtest again.</Notice>}
        {backtest && <Result backtest={backtest} />}
      </div>
    </Section>
  )
}
