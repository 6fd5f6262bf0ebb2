import { Link } from "wouter"
import { formatLag } from "../../../../../core/base/format.ts"
import { paths } from "../../shell/paths.ts"
import { capitalised, type Tone } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { counted, formatInteger } from "../../ui/values.tsx"

export const NETWORKS = { href: paths.networks(), title: "Networks" }

interface Health {
  readonly state: string
  readonly errorCode: string | null
  readonly isLate: boolean
}

/** A network's state as the properties of a `Badge` or `Status`. */
export const networkState = ({
  state,
  errorCode,
  isLate,
}: Health): { readonly tone: Tone; readonly children: string } => {
  if (state === "FAILED") return { tone: "bad", children: "Failed" }
  if (state === "PAUSED") return { tone: "warning", children: "Paused" }
  if (errorCode === "network_idle") return { tone: "neutral", children: "Idle" }
  if (errorCode !== null) return { tone: "bad", children: "Retrying" }
  if (isLate) return { tone: "bad", children: "Behind" }
  if (state === "INVALIDATING") return { tone: "neutral", children: "Rolling back" }
  return { tone: state === "RUNNING" ? "good" : "neutral", children: capitalised(state) }
}

export const lagText = ({
  lag,
  lagSeconds,
  isChain,
}: {
  readonly lag: string | null
  readonly lagSeconds: number | null
  readonly isChain: boolean
}): string => formatLag(lag && counted(Number(lag), isChain ? "block" : "position"), lagSeconds) ?? "unknown"

export const Blocks = ({ value }: { readonly value: string | null | undefined }) =>
  value == null ? <span className="muted">unknown</span> : formatInteger(value)

export const NoSuchNetwork = () => (
  <Empty title="There is no such network">
    It may have been deleted. <Link href={paths.networks()}>See all networks</Link>.
  </Empty>
)
