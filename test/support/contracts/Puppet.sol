// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

/// Calls itself what it is told, and logs, pays and reverts as it is told.
contract Puppet {
    struct Log {
        bytes32[] topics;
        bytes data;
    }

    event Withdrawal(address indexed holder, uint256 value);

    string public symbol;
    uint8 public decimals;

    constructor(string memory symbol_, uint8 decimals_) {
        (symbol, decimals) = (symbol_, decimals_);
    }

    function write(Log[] calldata logs) external payable {
        for (uint256 i = 0; i < logs.length; i++) {
            (bytes32[] memory topics, bytes memory data) = (logs[i].topics, logs[i].data);
            assembly {
                let first := mload(add(topics, 32))
                let second := mload(add(topics, 64))
                let third := mload(add(topics, 96))
                switch mload(topics)
                case 2 { log2(add(data, 32), mload(data), first, second) }
                case 3 { log3(add(data, 32), mload(data), first, second, third) }
                default { log4(add(data, 32), mload(data), first, second, third, mload(add(topics, 128))) }
            }
        }
    }

    /// As a wrapped coin unwraps.
    function pay(address to, uint256 value) external {
        (bool ok, ) = to.call{value: value}("");
        require(ok);
        emit Withdrawal(to, value);
    }

    function fail(bytes memory data) external payable {
        assembly {
            revert(add(data, 32), mload(data))
        }
    }
}
