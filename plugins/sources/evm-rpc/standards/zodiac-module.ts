import { getter, standard } from "./standard.ts"

const AVATAR = getter("avatar()", "address")

/** A module of Zodiac, such as Roles, Reality or Delay. It acts for its avatar, usually a Safe, by calling its target. */
export const zodiacModule = standard({
  description: "a Zodiac module",
  noun: "Zodiac module",
  probes: { avatar: AVATAR },
  matches: ({ has, holds }) => has("avatar") && holds("setAvatar(address)") && holds("setTarget(address)"),
  traits: [],
  control: {
    changes: {
      "role-changed": [
        {
          value: { name: "avatar", from: [AVATAR] },
          events: {
            "AvatarSet(address indexed previousAvatar, address indexed newAvatar)": "the avatar is now {1}, was {0}",
          },
        },
        {
          value: { name: "target", from: [getter("target()", "address")] },
          events: {
            "TargetSet(address indexed previousTarget, address indexed newTarget)": "the target is now {1}, was {0}",
          },
        },
        {
          value: { name: "guard", from: [getter("guard()", "address")], role: "guard", isOptional: true },
          events: { "ChangedGuard(address guard)": null },
        },
      ],
    },
    blindSpot: {
      text: (modules) =>
        `A change of the rules by which ${modules} lets calls pass, such as a member's permissions or an oracle, does not page.`,
      unless: "txCooldown",
    },
  },
})
