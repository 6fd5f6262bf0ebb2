/* For what a phone shows in another form than a wide screen does. */
import { type ReactNode, useState, useSyncExternalStore } from "react"
import { Button } from "./button.tsx"

/** The style sheets use the same width. */
const PHONE = matchMedia("(width < 760px)")

const subscribe = (notify: () => void) => {
  PHONE.addEventListener("change", notify)
  return () => PHONE.removeEventListener("change", notify)
}

export const useIsPhone = (): boolean => useSyncExternalStore(subscribe, () => PHONE.matches)

interface Props {
  readonly label: string
  readonly startsOpen?: boolean
  readonly children: ReactNode
}

/** Puts controls behind one button on a phone, where they would push the page's content off the screen. */
export const FoldedOnPhone = ({ label, startsOpen = false, children }: Props) => {
  const [isOpen, setOpen] = useState(startsOpen)
  return (
    <div className="phone-fold" data-open={isOpen}>
      <Button aria-expanded={isOpen} onPress={() => setOpen(!isOpen)}>
        {label}
      </Button>
      {children}
    </div>
  )
}
