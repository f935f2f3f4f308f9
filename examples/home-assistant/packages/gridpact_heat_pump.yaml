automation:
  - alias: gridpact boost the heat pump
    mode: queued
    triggers:
      - trigger: state
        entity_id: [sensor.gridpact_usable_spare_power, sensor.home_surplus, sensor.heat_pump_power]
      - trigger: homeassistant
        event: start
    actions:
      - variables:
          boost_kw: 2
          start_margin_kw: 0.3
          is_on: "{{ is_state('switch.heat_pump_boost', 'on') }}"
          available_kw: >-
            {{ states('sensor.home_surplus') | float(0) + states('sensor.heat_pump_power') | float(0)
               + states('sensor.gridpact_usable_spare_power') | float(0) }}
          is_wanted: "{{ has_value('sensor.home_surplus') and available_kw >= boost_kw + (0 if is_on else start_margin_kw) }}"
      - condition: "{{ is_wanted != is_on }}"
      - action: "switch.turn_{{ 'on' if is_wanted else 'off' }}"
        target:
          entity_id: switch.heat_pump_boost
