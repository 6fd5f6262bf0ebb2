import { useEffect, useRef } from "react"
import { useStore } from "../../api/store.ts"
import type { Tone } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { formatInteger, sentence } from "../../ui/values.tsx"
import { currentJob, isActive, type Job, startJob, stopJob, type Plan } from "./job.ts"

const STATES: Readonly<Record<Job["state"], string>> = {
  running: "is running",
  stopping: "stops after this step",
  stopped: "was stopped",
  interrupted: "was interrupted",
  finished: "has finished",
}

const restOf = ({ total, succeeded, failed }: Job) => total - succeeded - failed

const toneOf = (job: Job): Tone => {
  if (isActive(job)) return "neutral"
  if (job.failed > 0 || job.state === "interrupted") return "bad"
  return restOf(job) > 0 ? "warning" : "good"
}

const countsOf = (job: Job): string =>
  [
    `${formatInteger(job.succeeded)} ${job.success}`,
    job.canFail && `${formatInteger(job.failed)} failed`,
    `${formatInteger(restOf(job))} ${job.state === "finished" ? "skipped" : "left"}`,
  ]
    .filter(Boolean)
    .join(", ")

const dismiss = () => currentJob.set(null)

const Panel = ({ job }: { readonly job: Job }) => {
  const panel = useRef<HTMLElement>(null)
  // The button that started it may be gone when it ends.
  useEffect(() => {
    if (isActive(currentJob.get())) panel.current?.focus()
  }, [])
  return (
    <section ref={panel} tabIndex={-1} aria-label={job.name} className="notice" data-tone={toneOf(job)}>
      <div>
        <strong role="status">
          {job.name} {STATES[job.state]}
          {!isActive(job) && `: ${countsOf(job)}`}
        </strong>
        {isActive(job) && (
          <>
            <progress aria-label={job.name} max={job.total} value={job.succeeded + job.failed} />
            <p className="muted">{countsOf(job)}. Keep this tab open.</p>
          </>
        )}
        {job.reasons.map((reason) => (
          <p key={reason}>{sentence(reason)}</p>
        ))}
      </div>
      <Button isPending={job.state === "stopping"} onPress={isActive(job) ? stopJob : dismiss}>
        {isActive(job) ? "Stop" : "Dismiss"}
      </Button>
    </section>
  )
}

/** The progress of the newest job, and then its result. */
export const JobPanel = () => {
  const job = useStore(currentJob)
  return job && <Panel key={job.id} job={job} />
}

export const useIsBusy = (): boolean => isActive(useStore(currentJob))

interface Props {
  readonly plan: () => Plan
  readonly variant?: "primary"
  readonly "aria-label"?: string
  readonly children: string
}

export const JobButton = ({ plan, ...props }: Props) => (
  <Button {...props} isDisabled={useIsBusy()} onPress={() => void startJob(plan())} />
)
