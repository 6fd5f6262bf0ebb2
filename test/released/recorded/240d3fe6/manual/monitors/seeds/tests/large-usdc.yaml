# seeds/tests/large-usdc.yaml
name: reports a million USDC, once per sender in ten minutes
monitor: large-usdc
events:
  - args: { from: &alice "0x70997970C51812dc3A010C7d01b50e0d17dc79C8", value: "999999999999" }
    expect: none
  - args: { from: *alice, value: "1000000000000" }
    expect: match
    message: sent 1000000 USDC
  - at: 2m
    args: { from: *alice, value: "1200000000000" }
    expect: none
  - at: 11m
    args: { from: *alice, value: "1200000000000" }
    expect: match
