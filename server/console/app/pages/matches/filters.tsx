import { useState } from "react"
import { useParameters } from "../../shell/location.ts"
import { Button } from "../../ui/button.tsx"
import { Select, TextField } from "../../ui/fields.tsx"
import { MonitorPicker, NetworkSelect } from "../../ui/pickers.tsx"
import { localValue } from "../../ui/time-field.tsx"
import { RANGES } from "./selection.ts"

const SEVERITIES = [
  { value: "", label: "All severities" },
  { value: "critical", label: "Critical" },
  { value: "warning", label: "Warning" },
  { value: "info", label: "Info" },
]

const ACKNOWLEDGED = [
  { value: "", label: "Any status" },
  { value: "false", label: "Unacknowledged" },
  { value: "true", label: "Acknowledged" },
]

const TIMES = [{ value: "", label: "Any time" }, ...RANGES, { value: "custom", label: "Between…" }]

/**
 * The field for the start or the end of the time range. The URL has the time in UTC, so that it selects the same
 * matches in every zone.
 */
const Bound = ({ name, label }: { readonly name: "since" | "until"; readonly label: string }) => {
  const [parameters, set] = useParameters()
  const ms = Date.parse(parameters[name] ?? "")
  // While the year is typed, it passes through centuries whose zones would change the minutes.
  const [typed, setTyped] = useState<string | null>(null)
  return (
    <TextField
      type="datetime-local"
      label={label}
      value={typed ?? (Number.isNaN(ms) ? "" : localValue(ms))}
      onChange={(value) => (setTyped(value), set({ range: "custom", [name]: new Date(value).toJSON() }))}
      onBlur={() => setTyped(null)}
    />
  )
}

export const Filters = () => {
  const [parameters, set] = useParameters()
  const { search = "", network = "", monitor = "", severity = "", acknowledged = "", since, until } = parameters
  const range = since || until ? "custom" : (TIMES.find(({ value }) => value === parameters.range)?.value ?? "")
  const chosen = [range, network, monitor, severity, acknowledged].filter(Boolean).length
  const [isOpen, setOpen] = useState(chosen > 0)
  return (
    <div className="match-filters" role="search" data-open={isOpen}>
      <TextField
        type="search"
        label="Search by transaction, address or explorer link"
        isLabelHidden
        placeholder="Search hash, address, name or link"
        value={search}
        onChange={(text) => set({ search: text })}
        action={
          <Button aria-expanded={isOpen} onPress={() => setOpen(!isOpen)}>
            {chosen === 0 ? "Filters" : `Filters (${chosen})`}
          </Button>
        }
      />
      <div className="filters">
        <Select
          label="Time range"
          isLabelHidden
          options={TIMES}
          value={range}
          onChange={(value) => set({ range: value, since: null, until: null })}
        />
        <NetworkSelect label="Network" isLabelHidden value={network} onChange={(id) => set({ network: id })} />
        <Select
          label="Severity"
          isLabelHidden
          options={SEVERITIES}
          value={severity.toLowerCase()}
          onChange={(value) => set({ severity: value })}
        />
        <Select
          label="Acknowledgement"
          isLabelHidden
          options={ACKNOWLEDGED}
          value={acknowledged}
          onChange={(value) => set({ acknowledged: value })}
        />
        <MonitorPicker label="Monitor" isLabelHidden value={monitor} onChange={(id) => set({ monitor: id })} />
      </div>
      {range === "custom" && (
        <div className="filters match-period">
          <Bound name="since" label="From" />
          <Bound name="until" label="Until" />
          <p className="hint">In your time zone, {new Intl.DateTimeFormat().resolvedOptions().timeZone}.</p>
        </div>
      )}
    </div>
  )
}
